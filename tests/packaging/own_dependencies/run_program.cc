// SPDX-License-Identifier: Apache-2.0
//
// Stands for a program that the project builds, and runs the system's.

#include <unistd.h>

#ifndef PROGRAM
#define PROGRAM "/bin/false"  // For clang-tidy, which has no such project.
#endif

int main(int /*argc*/, char** argv) { return execv(PROGRAM, argv); }
