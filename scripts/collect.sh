# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For scripts/image and scripts/bundle, which read this: what programs need from this machine's Debian packages.

# The package that owns a file. dpkg knows some files by their path before /usr was merged.
owner_of() {
    local real
    real=$(realpath "$1")
    if ! { dpkg-query -S "$real" 2>/dev/null || dpkg-query -S "${real#/usr}" 2>/dev/null; } | sed -n '/^diversion /!s/: .*//p' | grep .; then
        echo "$0: $1 belongs to no Debian package, so its licence is unknown; install Debian's build of it" >&2
        return 1
    fi
}

# The files that these programs load, and the dynamic linker; one on each line.
libraries_of() { # PROGRAM...
    local libraries
    # Debian's come first: a GCC of another origin may have registered its own libgcc_s and libstdc++.
    libraries=$(LD_LIBRARY_PATH=/lib/$(uname -m)-linux-gnu ldd "$@" | sed -n 's|^\t\(.* => \)\?\(/.*\) (0x.*|\2|p' | sort -u)
    echo "$libraries"
    # glibc loads libgcc_s only when it unwinds a stack, so ldd does not list it.
    grep -q '/libgcc_s\.so' <<<"$libraries" || echo "$(dirname "$(grep '/libc\.so' <<<"$libraries")")/libgcc_s.so.1"
}

# The copyright file, and the record from which vulnerability scanners learn the version.
add_package() { # PACKAGE LICENCES RECORDS
    install -D -m 644 "/usr/share/doc/${1%:*}/copyright" "$2/${1%:*}/copyright"
    mkdir -p "$3"
    dpkg-query -s "$1" >"$3/${1%:*}"
}
