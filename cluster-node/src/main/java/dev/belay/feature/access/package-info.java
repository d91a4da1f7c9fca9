/** Authentication, authorization, users and tokens. */
@NullMarked
package dev.belay.feature.access;

import org.jspecify.annotations.NullMarked;
