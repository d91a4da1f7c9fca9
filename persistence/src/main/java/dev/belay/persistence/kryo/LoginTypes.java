package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Directory;
import dev.belay.decision.access.LoginProvider;
import dev.belay.decision.access.LoginProviders;
import dev.belay.decision.access.OidcProvider;
import dev.belay.decision.access.SecondFactors;
import dev.belay.decision.access.Secret;

/**
 * Registers the Kryo types for roles and further ways to log in, with the class IDs 1010 to 1049.
 */
final class LoginTypes {
    private LoginTypes() {}

    static void register(KryoTypes.Registry registry) {
        registry.nested(1010, Secret.class, since(4));
        registry.nested(1011, AccessInput.LogOutOthers.class, since(4));
        registry.nested(1012, AccessInput.ChangeRole.class, since(4));
        registry.persisted(1013, "access.RoleChanged/1", AccessEvent.RoleChanged.class, since(4));
        registerSecondFactors(registry);
        registerProviders(registry);
    }

    private static void registerSecondFactors(KryoTypes.Registry registry) {
        registry.persisted(1014, "access.state.SecondFactors/1", SecondFactors.class, since(4));
        registry.nested(1015, SecondFactors.Factor.class, since(4));
        registry.nested(1016, SecondFactors.EnableTotp.class, since(4));
        registry.nested(1017, SecondFactors.DisableTotp.class, since(4));
        registry.nested(1018, SecondFactors.ConfirmNoTotp.class, since(4));
        registry.nested(1019, SecondFactors.UseCode.class, since(4));
        registry.nested(1020, SecondFactors.UseRecoveryCode.class, since(4));
        registry.nested(1021, SecondFactors.RequireTotp.class, since(4));
        registry.persisted(1022, "access.TotpEnabled/1", SecondFactors.TotpEnabled.class, since(4));
        registry.persisted(
                1023, "access.TotpDisabled/1", SecondFactors.TotpDisabled.class, since(4));
        registry.persisted(1024, "access.CodeUsed/1", SecondFactors.CodeUsed.class, since(4));
        registry.persisted(
                1025, "access.RecoveryCodeUsed/1", SecondFactors.RecoveryCodeUsed.class, since(4));
        registry.persisted(
                1026,
                "access.TotpRequirementSet/1",
                SecondFactors.TotpRequirementSet.class,
                since(4));
    }

    private static void registerProviders(KryoTypes.Registry registry) {
        registry.persisted(1030, "access.state.LoginProviders/1", LoginProviders.class, since(4));
        registry.nested(1031, Directory.class, since(4));
        registry.nested(1032, LoginProvider.GroupRole.class, since(4));
        registry.nested(1033, LoginProviders.SetProvider.class, since(4));
        registry.nested(1034, LoginProviders.RemoveProvider.class, since(4));
        registry.persisted(
                1035, "access.ProviderSet/1", LoginProviders.ProviderSet.class, since(4));
        registry.persisted(
                1036, "access.ProviderRemoved/1", LoginProviders.ProviderRemoved.class, since(4));
        registry.nested(1040, LoginProviders.ConfirmProvider.class, since(4));
        registry.nested(1041, OidcProvider.class, since(4));
        registry.nested(1037, AccessInput.LogInExternal.class, since(4));
        registry.nested(1038, AccessInput.LogOutProvider.class, since(4));
        registry.persisted(
                1039,
                "access.ExternalUserVerified/1",
                AccessEvent.ExternalUserVerified.class,
                since(4));
    }
}
