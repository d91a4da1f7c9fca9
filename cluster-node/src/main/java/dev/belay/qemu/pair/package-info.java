/** VMs that span two servers: disk and memory sync, lockstep, takeover and live migration. */
@NullMarked
package dev.belay.qemu.pair;

import org.jspecify.annotations.NullMarked;
