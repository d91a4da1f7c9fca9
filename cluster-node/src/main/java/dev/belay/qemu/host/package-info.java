/** This server's QEMU settings, and utilities that inspect its kernel, mounts and firmware. */
@NullMarked
package dev.belay.qemu.host;

import org.jspecify.annotations.NullMarked;
