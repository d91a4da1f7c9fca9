/** Rules for the disk images and ISOs that are copied to all servers. */
@NullMarked
package dev.belay.decision.image;

import org.jspecify.annotations.NullMarked;
