/** Adds disks, NICs and CPUs to a running guest. */
@NullMarked
package dev.belay.qemu.hotplug;

import org.jspecify.annotations.NullMarked;
