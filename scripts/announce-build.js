/** The build is silent, and takes a while on a fresh checkout. Standard output is left to the program that follows. */
process.stderr.write('Building Kvorum; the first build can take a minute ...\n');
