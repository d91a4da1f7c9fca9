/**
 * QEMU commands, stored state and progress reports that mirroring, migration and lockstep share.
 */
@NullMarked
package dev.belay.qemu.replication;

import org.jspecify.annotations.NullMarked;
