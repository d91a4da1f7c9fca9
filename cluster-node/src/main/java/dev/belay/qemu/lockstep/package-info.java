/** Checkpoints and packet comparison for lockstep, which uses QEMU's COLO feature. */
@NullMarked
package dev.belay.qemu.lockstep;

import org.jspecify.annotations.NullMarked;
