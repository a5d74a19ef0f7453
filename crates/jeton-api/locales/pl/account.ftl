### Polish: the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = Twoje urządzenia VPN
welcome-lead = Zaloguj się, aby skonfigurować VPN na tym urządzeniu lub zarządzać pozostałymi urządzeniami.
welcome-button = Zaloguj się kontem firmowym
session-ended = Sesja dobiegła końca. Zaloguj się ponownie, aby kontynuować.
not-revoked = Urządzenie NIE zostało unieważnione i nadal może się łączyć.
signed-out = Wylogowano z tej strony. Na wspólnym komputerze wyloguj się też z konta firmowego.
not-signed-out = NIE wylogowano. Otwórz stronę swoich urządzeń i wyloguj się tam.
paste-instead = Lub wklej otrzymany link
sign-in-at = Zaloguj się w przeglądarce pod adresem { $address } i pobierz swój profil VPN. Ten serwer nie przyjmuje haseł.

## The list of devices.

signed-in-as = Zalogowano jako { $user }
sign-out = Wyloguj się
no-devices = Nie masz jeszcze urządzeń.
device-unnamed = Urządzenie bez nazwy
device-valid-until = Ważne do { $date }
device-expired = Wygasło { $date }
device-needs-profile = To urządzenie potrzebuje nowego profilu. Otwórz na nim tę stronę i wybierz „Zastąp”.
device-needs-room = To urządzenie potrzebuje nowego profilu. Najpierw unieważnij inne urządzenie lub zwróć się do administratora.
device-due = Ten profil wygasa { $relative }.
device-never-connected = To urządzenie nigdy się nie połączyło. Jeśli jego profil nie dotarł, wybierz „Zastąp”.
device-from-administrator = Tylko administrator może unieważnić to urządzenie.
device-name = Nazwa urządzenia
device-name-example = Na przykład: laptop służbowy
device-rename = Zmień nazwę
device-save = Zapisz nazwę
device-renamed = Nazwa urządzenia została zmieniona.
device-replace = Zastąp
device-replace-text = Otrzymasz nowy profil dla tego samego lub innego urządzenia.
device-replace-revokes = Stary profil zostanie unieważniony, gdy zaimportujesz lub pobierzesz nowy.
device-replace-button = Uzyskaj nowy profil
device-revoke = Unieważnij
device-revoke-text = Unieważnij urządzenie zgubione lub już nieużywane. Nie można tego cofnąć.
device-revoke-button = Unieważnij to urządzenie
device-revoked = Urządzenie zostało unieważnione. Jeśli je zgubiono lub skradziono, powiadom też administratora.
device-unchecked = Unieważnienie zostało zapisane, ale ten serwer nie mógł sprawdzić, czy urządzenie jest zablokowane. Jeśli zostało zgubione lub skradzione, powiadom administratora.
device-still-connects = Urządzenie NADAL może się łączyć: unieważnienie zostało zapisane, ale nie działa. Powiadom teraz administratora.
device-older-profile = Ten starszy profil nadal może się łączyć. Może być na tym samym lub na innym urządzeniu. Jeśli również został utracony, unieważnij go poniżej lub powiadom administratora.
device-older-certificate = Ten starszy profil nadal może się łączyć. Może być na tym samym lub na innym urządzeniu. Jeśli również został utracony, powiadom administratora, który może go unieważnić.
device-old-profile = Stary profil
device-replaced = Ten profil został zastąpiony przez { $device }. Działa, dopóki nie wygaśnie lub nie zostanie unieważniony.
device-old-revoked = Stary profil został unieważniony.
device-successor-works = Nowy profil { $device } nadal działa. Jeśli urządzenie zgubiono, unieważnij także ten profil.
device-link-works = Nadal masz działający link. Jeśli urządzenie zgubiono lub skradziono, ktoś może znaleźć ten link w Twojej poczcie, więc poproś administratora o jego unieważnienie.
add-title = Dodaj urządzenie
add-count = Używane urządzenia: { $used } z { $limit }.
over-limit = Używane urządzenia: { $used }. Limit wynosi { $limit }, więc nie możesz dodać urządzenia, ale możesz jedno zastąpić.
add-button = Dodaj to urządzenie
limit-title = Osiągnięto limit urządzeń
limit-text = Aby skonfigurować kolejne urządzenie, zastąp lub unieważnij jedno ze swoich.
limit-replaced-text = Aby zwolnić miejsce, unieważnij stary profil { $device }, który został zastąpiony.
limit-link-text = Najpierw zastąp lub unieważnij jedno ze swoich urządzeń.
replaces-device = Ten link zastępuje urządzenie { $device }.
account-used-text = Profil został pobrany. Jeśli nie dotarł, otwórz swoje urządzenia i wybierz „Zastąp”. Jeśli pobrał go ktoś inny, unieważnij tam to urządzenie.
account-new-link = Nowy link otrzymasz na stronie swoich urządzeń.
my-devices = Pokaż moje urządzenia

## Refusals: a title, and its text.

sign-in-unavailable = Logowanie nie jest teraz możliwe
sign-in-unavailable-text = Spróbuj ponownie za chwilę. Jeśli to nie minie, powiadom administratora.
sign-in-failed = Logowanie nie powiodło się
sign-in-lost-text = Logowanie trwało zbyt długo, zaczęło się w innej przeglądarce albo ta przeglądarka odrzuca pliki cookie. Zacznij od nowa.
sign-in-denied-text = Logowanie anulowano albo odrzuciła je firmowa usługa logowania. Jeśli potrzebujesz VPN, zwróć się do administratora.
sign-in-invalid-text = Ten serwer nie mógł przyjąć odpowiedzi firmowej usługi logowania. Jeśli to się powtórzy, powiadom administratora.
no-access = Nie masz dostępu do VPN
not-admitted-text = Twoje konto nie ma uprawnień do korzystania z VPN. Poproś administratora o dostęp.
too-many-groups-text = Twoje konto należy do tylu grup, że usługa logowania ich nie podała. Powiadom administratora.
blocked-text = Twój dostęp jest zablokowany. Zwróć się do administratora.
access-ended-text = Twój ostatni dzień dostępu minął. Zwróć się do administratora.
needs-approval = Administrator musi potwierdzić Twoje konto
name-taken-text = Nazwa { $user } lub bardzo podobna jest już używana w tej sieci VPN.
name-unusable-text = Twoje konto nie ma nazwy, której można użyć w tej sieci VPN.
name-unverified-text = Adres e-mail Twojego konta nie jest zweryfikowany.
names-unknown-text = Ten serwer nie może teraz sprawdzić, czy Twoja nazwa jest już używana.
send-code = Wyślij ten kod administratorowi, a potem zaloguj się ponownie:
refused-account = Konto: { $user }
other-account = Zaloguj się na inne konto
change-refused = Niczego nie zmieniono
other-site-text = Żądanie nie pochodzi z Twojej strony urządzeń albo ta strona jest nieaktualna.
no-device-text = Nie masz takiego urządzenia. Mogło już zostać unieważnione.
bad-label-text = Nazwa urządzenia musi być jednym wierszem o długości do { $limit } znaków.
no-new-profile-text = Ten serwer nie może teraz wydać Ci profilu. Zwróć się do administratora.
change-unknown = Serwer nie zdążył na czas
change-unknown-text = Sprawdź na liście urządzeń, czy zmiana została wprowadzona.
test-finished = Test zakończony
test-finished-text = Wynik jest w terminalu. Możesz zamknąć tę stronę.

## The mail that asks such a user to renew a profile.

reminder-how = Otwórz tę stronę na urządzeniu, zaloguj się kontem firmowym i wybierz „Zastąp”.
