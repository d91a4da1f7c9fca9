/**
 * Starts and controls the watchdog, the process that pauses or kills QEMU when the lease expires.
 */
@NullMarked
package dev.belay.qemu.watchdog;

import org.jspecify.annotations.NullMarked;
