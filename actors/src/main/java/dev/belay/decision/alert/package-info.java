/** Rules for alerts: what is sent, when, and by which node. */
@NullMarked
package dev.belay.decision.alert;

import org.jspecify.annotations.NullMarked;
