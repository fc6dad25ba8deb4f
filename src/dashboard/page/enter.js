// SPDX-License-Identifier: MIT
// Keeps the session where only pages of this host and port can read it, and opens the dashboard.
'use strict';

localStorage.setItem('session', document.currentScript.dataset.session);
location.replace('/');
