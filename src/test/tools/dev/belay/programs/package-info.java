/** Real programs in a Debian guest, and clients of them. */
@NullMarked
package dev.belay.programs;

import org.jspecify.annotations.NullMarked;
