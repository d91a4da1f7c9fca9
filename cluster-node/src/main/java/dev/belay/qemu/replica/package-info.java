/** One VM instance (replica) on this server: its processes, their watchdogs and its state files. */
@NullMarked
package dev.belay.qemu.replica;

import org.jspecify.annotations.NullMarked;
