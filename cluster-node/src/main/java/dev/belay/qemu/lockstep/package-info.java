/** Connects QEMU's COLO feature to the lockstep relay, and measures checkpoints. */
@NullMarked
package dev.belay.qemu.lockstep;

import org.jspecify.annotations.NullMarked;
