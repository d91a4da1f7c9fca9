/** A Debian guest that runs real applications, and clients for them. */
@NullMarked
package dev.belay.programs;

import org.jspecify.annotations.NullMarked;
