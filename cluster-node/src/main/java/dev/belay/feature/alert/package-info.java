/** Sends alerts by command, webhook and email. */
@NullMarked
package dev.belay.feature.alert;

import org.jspecify.annotations.NullMarked;
