/** Verifies backups on this machine, without a cluster. */
@NullMarked
package dev.belay.cli.backup;

import org.jspecify.annotations.NullMarked;
