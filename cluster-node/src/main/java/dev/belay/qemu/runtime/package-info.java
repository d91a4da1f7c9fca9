/** The files in a replica's run directory: its manifest, logs and file access grants. */
@NullMarked
package dev.belay.qemu.runtime;

import org.jspecify.annotations.NullMarked;
