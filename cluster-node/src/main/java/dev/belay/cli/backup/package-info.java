/** CLI support for listing, verifying and removing VM backups. */
@NullMarked
package dev.belay.cli.backup;

import org.jspecify.annotations.NullMarked;
