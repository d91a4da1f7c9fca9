/** Copies a running VM's disks to a second server, and compares the copies. */
@NullMarked
package dev.belay.qemu.mirror;

import org.jspecify.annotations.NullMarked;
