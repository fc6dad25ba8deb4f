# Lines as a text in C.
s/\\/\\\\/g
s/"/\\"/g
s/^/"/
s/$/\\n"/
