/** Manual and scheduled backups. */
@NullMarked
package dev.belay.feature.backup;

import org.jspecify.annotations.NullMarked;
