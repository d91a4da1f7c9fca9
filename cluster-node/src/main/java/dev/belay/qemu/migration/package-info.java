/** Transfers a running guest's memory and device state to another server. */
@NullMarked
package dev.belay.qemu.migration;

import org.jspecify.annotations.NullMarked;
