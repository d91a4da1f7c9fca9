/**
 * The format of a backup directory: its manifest, verification and retention. Servers and the
 * command line share it.
 */
@NullMarked
package dev.belay.backup;

import org.jspecify.annotations.NullMarked;
