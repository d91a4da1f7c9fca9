/**
 * The lockstep relay, a process beside each primary that decides when the guest's output may leave
 * (docs/developer/relay.md). It has only this module on its class path, so it uses only the JDK.
 */
@NullMarked
package dev.belay.qemu.relay;

import org.jspecify.annotations.NullMarked;
