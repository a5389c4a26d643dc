/*
 * tests/fuzz/replay.c: the main function of a fuzzer in a build without libFuzzer. It runs each file that it is given.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The input gets an allocation of exactly its size, so that the address sanitizer sees a read past its end. */
static bool replay(FILE *file)
{
    struct stat facts;
    if (fstat(fileno(file), &facts) != 0) {
        return false;
    }
    const size_t size = (size_t)facts.st_size;
    uint8_t *data = malloc(size);
    const bool is_read = data != NULL && fread(data, 1, size, file) == size;
    if (is_read) {
        (void)LLVMFuzzerTestOneInput(data, size);
    }
    free(data);
    return is_read;
}

int main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        (void)fprintf(stderr, "Running: %s\n", argv[i]);
        FILE *file = fopen(argv[i], "rb");
        const bool is_replayed = file != NULL && replay(file);
        if (!is_replayed) {
            perror(argv[i]);
        }
        if (file != NULL) {
            (void)fclose(file);
        }
        if (!is_replayed) {
            return EXIT_FAILURE;
        }
    }
    return EXIT_SUCCESS;
}
