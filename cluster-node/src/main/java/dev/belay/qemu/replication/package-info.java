/**
 * Code shared by mirroring, migration and lockstep: QEMU commands, stored state and progress
 * reports.
 */
@NullMarked
package dev.belay.qemu.replication;

import org.jspecify.annotations.NullMarked;
