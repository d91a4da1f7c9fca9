/** The clock used for leases, and pause detection for virtual servers. */
@NullMarked
package dev.belay.clock;

import org.jspecify.annotations.NullMarked;
