/** Announces the build, because tsc is silent. Standard output is left to the program that follows. */
process.stderr.write('Building Kvorum: compiling and type-checking the packages ...\n');
