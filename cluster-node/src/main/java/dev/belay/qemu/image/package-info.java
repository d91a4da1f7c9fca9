/** Identifies and validates image files, and runs {@code qemu-img}. */
@NullMarked
package dev.belay.qemu.image;

import org.jspecify.annotations.NullMarked;
