/** Transfers disks between sites, and keeps the standbys' files. See docs/developer/sites.md. */
@NullMarked
package dev.belay.qemu.site;

import org.jspecify.annotations.NullMarked;
