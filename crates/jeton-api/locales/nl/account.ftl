### Dutch: the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = Uw VPN-apparaten
welcome-lead = Meld u aan om de VPN op dit apparaat in te stellen of uw andere apparaten te beheren.
welcome-button = Aanmelden met uw bedrijfsaccount
session-ended = Uw sessie is beëindigd. Meld u opnieuw aan om door te gaan.
not-revoked = Het apparaat is NIET ingetrokken en kan nog verbinding maken.
signed-out = U bent hier afgemeld. Meld u op een gedeelde computer ook af bij uw bedrijfsaccount.
not-signed-out = U bent NIET afgemeld. Open de pagina met uw apparaten en meld u daar af.
paste-instead = Of plak een link die u hebt ontvangen
sign-in-at = Meld u in een browser aan op { $address } om uw VPN-profiel te krijgen. Deze server accepteert geen wachtwoord.

## The list of devices.

signed-in-as = Aangemeld als { $user }
sign-out = Afmelden
no-devices = U hebt nog geen apparaten.
device-unnamed = Naamloos apparaat
device-valid-until = Geldig tot { $date }
device-expired = Verlopen op { $date }
device-needs-profile = Dit apparaat heeft een nieuw profiel nodig. Open deze pagina op het apparaat en kies ‘Vervangen’.
device-needs-room = Dit apparaat heeft een nieuw profiel nodig. Trek eerst een ander apparaat in of vraag het uw beheerder.
device-due = Dit profiel verloopt { $relative }.
device-never-connected = Dit apparaat heeft nog nooit verbinding gemaakt. Als het profiel niet is aangekomen, kies dan ‘Vervangen’.
device-from-administrator = Alleen uw beheerder kan dit apparaat intrekken.
device-name = Naam van het apparaat
device-name-example = Bijvoorbeeld: werklaptop
device-rename = Naam wijzigen
device-save = Naam opslaan
device-renamed = De naam van het apparaat is gewijzigd.
device-replace = Vervangen
device-replace-text = U krijgt een nieuw profiel, voor hetzelfde of een ander apparaat.
device-replace-revokes = Het oude profiel wordt ingetrokken zodra u het nieuwe importeert of downloadt.
device-replace-button = Nieuw profiel ophalen
device-revoke = Intrekken
device-revoke-text = Trek een apparaat in dat kwijt is of niet meer wordt gebruikt. U kunt dit niet ongedaan maken.
device-revoke-button = Dit apparaat intrekken
device-revoked = Het apparaat is ingetrokken. Meld verlies of diefstal ook aan uw beheerder.
device-unchecked = De intrekking is vastgelegd, maar deze server kon niet controleren of het apparaat is buitengesloten. Is het verloren of gestolen, meld dit dan aan uw beheerder.
device-still-connects = Het apparaat kan NOG STEEDS verbinding maken: de intrekking is vastgelegd, maar niet van kracht. Meld dit nu aan uw beheerder.
device-older-profile = Dit oudere profiel kan nog verbinding maken. Het kan op hetzelfde of op een ander apparaat staan. Als het ook verloren is, trek het dan hieronder in of waarschuw uw beheerder.
device-older-certificate = Dit oudere profiel kan nog verbinding maken. Het kan op hetzelfde of op een ander apparaat staan. Als het ook verloren is, waarschuw dan uw beheerder, die het kan intrekken.
device-old-profile = Oud profiel
device-replaced = Dit profiel is vervangen door { $device }. Het blijft werken tot het verloopt of wordt ingetrokken.
device-old-revoked = Het oude profiel is ingetrokken.
device-successor-works = Het nieuwe profiel { $device } blijft werken. Als het apparaat kwijt is, trek dan ook dat profiel in.
device-link-works = U hebt nog een werkende link. Bij verlies of diefstal van het apparaat kan iemand die link in uw e-mail vinden. Vraag uw beheerder dan om de link in te trekken.
add-title = Apparaat toevoegen
add-count = Apparaten in gebruik: { $used } van { $limit }.
over-limit = Apparaten in gebruik: { $used }. De limiet is { $limit }, dus u kunt geen apparaat toevoegen, maar er wel een vervangen.
add-button = Dit apparaat toevoegen
limit-title = U hebt uw maximum aantal apparaten bereikt
limit-text = Vervang een van uw apparaten of trek er een in om een ander apparaat in te stellen.
limit-replaced-text = Trek het oude profiel { $device } in om ruimte te maken. Het is al vervangen.
limit-link-text = Vervang eerst een van uw apparaten of trek er een in.
replaces-device = Deze link vervangt het apparaat { $device }.
account-used-text = Het profiel is gedownload. Als het niet is aangekomen, open dan uw apparaten en kies ‘Vervangen’. Hebt u het niet zelf gedownload, trek het apparaat daar dan in.
account-new-link = U kunt een nieuwe link krijgen op de pagina met uw apparaten.
my-devices = Mijn apparaten tonen

## Refusals: a title, and its text.

sign-in-unavailable = Aanmelden is nu niet mogelijk
sign-in-unavailable-text = Probeer het zo opnieuw. Houdt het aan, meld het dan uw beheerder.
sign-in-failed = Het aanmelden is mislukt
sign-in-lost-text = Het aanmelden duurde te lang, begon in een andere browser, of deze browser weigert cookies. Begin opnieuw.
sign-in-denied-text = Het aanmelden is geannuleerd, of de aanmelddienst van uw bedrijf heeft het geweigerd. Hebt u de VPN nodig, vraag het dan uw beheerder.
sign-in-invalid-text = Deze server kon het antwoord van de aanmelddienst van uw bedrijf niet accepteren. Gebeurt het opnieuw, meld het dan uw beheerder.
no-access = U hebt geen toegang tot de VPN
not-admitted-text = Uw account mag de VPN niet gebruiken. Vraag uw beheerder om toegang.
too-many-groups-text = Uw account zit in zoveel groepen dat de aanmelddienst ze niet heeft vermeld. Meld het uw beheerder.
blocked-text = Uw toegang is geblokkeerd. Neem contact op met uw beheerder.
access-ended-text = Uw laatste dag van toegang is voorbij. Neem contact op met uw beheerder.
needs-approval = Uw beheerder moet uw account bevestigen
name-taken-text = De naam { $user }, of een naam die er sterk op lijkt, is al in gebruik op deze VPN.
name-unusable-text = Uw account heeft geen naam die deze VPN kan gebruiken.
name-unverified-text = Het e-mailadres van uw account is niet geverifieerd.
names-unknown-text = Deze server kan momenteel niet nagaan of uw naam al in gebruik is.
send-code = Stuur deze code naar uw beheerder en meld u daarna opnieuw aan:
refused-account = Gebruikt account: { $user }
other-account = Aanmelden met een ander account
change-refused = Er is niets gewijzigd
other-site-text = Het verzoek kwam niet van uw eigen apparatenpagina, of die pagina is verouderd.
no-device-text = U hebt dit apparaat niet. Mogelijk is het al ingetrokken.
bad-label-text = De naam van een apparaat moet één regel van hoogstens { $limit } tekens zijn.
no-new-profile-text = Deze server kan u momenteel geen profiel geven. Neem contact op met uw beheerder.
change-unknown = De server was niet op tijd klaar
change-unknown-text = Kijk bij uw apparaten of de wijziging is doorgevoerd.
test-finished = De test is voltooid
test-finished-text = Het resultaat staat in uw terminal. U kunt deze pagina sluiten.

## The mail that asks such a user to renew a profile.

reminder-how = Open deze pagina op het apparaat, meld u aan met uw bedrijfsaccount en kies ‘Vervangen’.
