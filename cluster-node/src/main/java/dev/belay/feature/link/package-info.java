/**
 * Redundant cluster links: their routes in the API, their alerts, and the task that applies them.
 */
@NullMarked
package dev.belay.feature.link;

import org.jspecify.annotations.NullMarked;
