/** Monitors bridge uplinks and reroutes VM traffic through another server when one fails. */
@NullMarked
package dev.belay.qemu.uplink;

import org.jspecify.annotations.NullMarked;
