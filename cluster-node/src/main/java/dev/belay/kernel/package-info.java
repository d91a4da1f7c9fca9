/** Bindings for Linux system calls that Java does not expose. */
@NullMarked
package dev.belay.kernel;

import org.jspecify.annotations.NullMarked;
