### Polish: the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $day } { $month } { $year }, { $time } { $zone }
month =
    { $number ->
        [1] stycznia
        [2] lutego
        [3] marca
        [4] kwietnia
        [5] maja
        [6] czerwca
        [7] lipca
        [8] sierpnia
        [9] września
        [10] października
        [11] listopada
       *[12] grudnia
    }
in-span = za { $span }
span-ago = { $span } temu
under-a-minute = mniej niż minutę
two-units = { $large } i { $small }
days =
    { $count ->
        [one] { $count } dzień
        [few] { $count } dni
        [many] { $count } dni
       *[other] { $count } dnia
    }
hours =
    { $count ->
        [one] { $count } godzinę
        [few] { $count } godziny
        [many] { $count } godzin
       *[other] { $count } godziny
    }
minutes =
    { $count ->
        [one] { $count } minutę
        [few] { $count } minuty
        [many] { $count } minut
       *[other] { $count } minuty
    }
seconds =
    { $count ->
        [one] { $count } sekundę
        [few] { $count } sekundy
        [many] { $count } sekund
       *[other] { $count } sekundy
    }

## On all pages.

contact = Pytania? Kontakt: { $contact }
dont-share = Każdy, kto ma ten link, może go użyć. Nie udostępniaj go.
nothing-used = Nic nie zostało zużyte.

## The page of a link.

share-title = Profil VPN: { $user }
share-lead = OpenVPN używa tego pliku, aby połączyć Cię z Twoją siecią.
in-app = <b>Najpierw otwórz tę stronę w przeglądarce</b>, np. Chrome lub Safari: poszukaj w menu opcji „Otwórz w przeglądarce”. Ta aplikacja może nie zapisać pliku, a link zostałby zużyty.
sign-in = Logowanie
kind-user-locked = Profil przypisany do użytkownika
kind-autologin = Profil z automatycznym logowaniem
kind-server-locked = Profil przypisany do serwera
asks-password = Twoim hasłem
asks-nothing = Bez hasła
asks-passphrase = Hasłem Twojego klucza
asks-name = Nazwa i hasło
about-password = Jest przeznaczony tylko dla tego użytkownika i przy łączeniu pyta o hasło.
about-nothing = Jest przeznaczony tylko dla tego użytkownika i łączy bez hasła, więc zachowaj go dla siebie.
about-passphrase = Jest przeznaczony tylko dla tego użytkownika i przy łączeniu pyta o hasło klucza.
about-name = Działa dla wszystkich użytkowników tego serwera i przy łączeniu pyta o nazwę i hasło.
uses-left = Pozostało
uses-unit =
    { $count ->
        [one] import lub pobranie
        [few] importy lub pobrania
        [many] importów lub pobrań
       *[other] importu lub pobrania
    }
unlimited = Bez limitu
until-it-expires = do wygaśnięcia
expires = Link wygasa
profile-valid-until = Po zaimportowaniu profil jest ważny do { $date }.
works-from = Działa z
this-network-only = tylko z tej sieci
needs = Wymaga
others-reject = inne odrzucają ten plik
or = lub
on-windows = w systemie Windows
except-on-windows = poza systemem Windows
share-install = Zainstaluj { $app }, jeśli jeszcze nie masz tej aplikacji.
share-add = Dodaj swój profil:
share-connect = Włącz VPN w aplikacji.
import = Importuj do OpenVPN Connect
download = Pobierz plik
spends-last = Import lub pobranie zużywa link. Wyświetlenie tej strony – nie.
spends-one = Każdy import lub pobranie to jedno użycie. Wyświetlenie tej strony – nie.
spends-nothing = Wyświetlenie tej strony niczego nie zużywa.
rejected-option = Aktualne aplikacje VPN odrzucają ten profil, ponieważ zawiera opcję, której nie obsługują. Powiadom administratora, zanim go pobierzesz.
needs-tap = Ta sieć VPN używa trybu TAP, którego nie obsługują telefony, tablety ani OpenVPN Connect. Otwórz ten link na komputerze z OpenVPN 2.
no-network-manager = W Linuksie ustawienia sieci (NetworkManager) nie zaimportują tego pliku. Użyj { $command }
from-url = Aplikacja VPN prosi o adres URL?
from-url-how = Wklej ten adres w „Importuj z URL”. Nikomu go nie wysyłaj: otwarcie go to jedno użycie.
from-url-name = OpenVPN GUI prosi też o nazwę użytkownika: wpisz dowolną nazwę.
scan-title = Na telefon
scan-code = Kod QR, który importuje ten profil do OpenVPN Connect
scan-how = Zeskanuj ten kod aparatem urządzenia z zainstalowanym OpenVPN Connect.
page-in-client = Ten link to strona WWW, a nie profil. Otwórz go w przeglądarce: znajdziesz tam plik i adres do importu z URL.

## The page after the button.

download-title = Twój profil VPN
download-heading = Trwa pobieranie profilu
download-lead = To plik, którego nazwa kończy się na { $ending }. Następnie:
android-install = Zainstaluj <a>OpenVPN Connect</a> z Google Play.
android-open = Otwórz plik z folderu pobranych. Jeśli nic się nie dzieje, otwórz OpenVPN Connect i wybierz <b>Upload File</b>.
chromebook-open = Otwórz aplikację, wybierz <b>Upload File</b> i wskaż plik w folderze pobranych.
phone-add = Dotknij <b>Add</b>, a potem przełącznika obok profilu.
ios-install = Zainstaluj <a>OpenVPN Connect</a> z App Store.
ios-open = Otwórz plik w aplikacji <b>Pliki</b>, dotknij przycisku udostępniania i wybierz <b>OpenVPN</b>.
windows-install = Zainstaluj <a>OpenVPN Connect</a> lub klienta OpenVPN.
windows-open = Kliknij plik dwukrotnie, aby go zaimportować. W kliencie OpenVPN kliknij prawym przyciskiem jego ikonę obok zegara i wybierz <b>Importuj</b>.
desktop-connect = Wybierz <b>Połącz</b> (Connect).
macos-install = Zainstaluj <a>OpenVPN Connect</a> lub { $app }.
macos-open = Kliknij plik dwukrotnie, aby go zaimportować. Na iPadzie otwórz go w aplikacji <b>Pliki</b>, dotknij przycisku udostępniania i wybierz <b>OpenVPN</b>.
linux-settings = Otwórz ustawienia sieci i dodaj VPN <b>z pliku</b>.
linux-command = Jeśli plik zostanie odrzucony lub nie masz pulpitu: { $command }
other-install = Zainstaluj <a>OpenVPN Connect</a> na urządzeniu, które ma się łączyć.
other-open = Otwórz w nim plik.
download-again = Jeśli pobieranie się nie zaczęło lub zostało przerwane, <a>pobierz ponownie</a>.
download-begun = To pobieranie rozpoczęto przed chwilą. Jeśli plik nie dotarł, pobierz go ponownie.
free-repeat = Powtórzenie tego pobierania daje ten sam profil i nie liczy się jako kolejne użycie. Ta możliwość wygasa { $relative }.
download-once-more = Pobierz plik ponownie
download-for-another = Pobierz dla innego urządzenia
has-private-key = Plik zawiera Twój klucz prywatny. Nie udostępniaj go.

## The page where a link is pasted.

paste-title = Zaimportuj profil VPN
paste-heading = Wklej otrzymany link
paste-lead = Profil VPN dostajesz przez link od administratora.
paste-wrong = To nie jest taki link. Skopiuj go w całości i spróbuj ponownie.
paste-label = Link
paste-continue = Dalej

## The pages of refusals: a title, and its text.

try-again = Spróbuj ponownie
valid-on = Będzie ważny od { $date }, { $relative }.
expired-on = Wygasł { $date }, { $relative }.
not-found = Nie znaleziono linku
not-found-text = Część linku mogła zginąć przy kopiowaniu. Otwórz go ponownie z otrzymanej wiadomości lub poproś administratora o nowy.
open-itself = Otwórz link bezpośrednio
open-itself-text = To żądanie wysłała inna witryna, więc zostało odrzucone. Jeśli chcesz pobrać profil, otwórz link z otrzymanej wiadomości.
whole-file = Pobierz cały plik
whole-file-text = Profil nie jest wysyłany w częściach. Usuń niepełny plik i pobierz go ponownie.
too-many = Zbyt wiele żądań
too-many-text =
    { $count ->
        [one] Z Twojej sieci przyszło zbyt wiele żądań. Odczekaj { $count } sekundę i spróbuj ponownie.
        [few] Z Twojej sieci przyszło zbyt wiele żądań. Odczekaj { $count } sekundy i spróbuj ponownie.
        [many] Z Twojej sieci przyszło zbyt wiele żądań. Odczekaj { $count } sekund i spróbuj ponownie.
       *[other] Z Twojej sieci przyszło zbyt wiele żądań. Odczekaj { $count } sekundy i spróbuj ponownie.
    }
bad-proxy = Serwer jest źle skonfigurowany
bad-proxy-text = Albo serwer proxy nie przekazał Twojego adresu, albo ten serwer błędnie uznaje Twoje urządzenie za serwer proxy. Powiadom administratora.
unreadable-address-text = Serwer proxy przekazał Twój adres w postaci, której ten serwer nie może odczytać. Powiadom administratora.
taken-for-proxy-text = Ten serwer błędnie uznaje Twój adres za adres jednego ze swoich serwerów proxy. Powiadom administratora.
bad-request = Żądanie odrzucone
bad-request-text = Ten serwer nie może odpowiedzieć na takie żądanie. Otwórz link z otrzymanej wiadomości.
incomplete = Żądanie niepełne
incomplete-text = Połączenie było zbyt wolne lub zostało zerwane.
no-page = Nie znaleziono strony
no-page-text = Nie ma takiej strony. Otwórz link z otrzymanej wiadomości.
not-yet = Ten link nie jest jeszcze ważny
not-yet-text = Otwórz go wtedy ponownie.
expired = Ten link wygasł
ask-for-new = Poproś administratora o nowy.
later = Spróbuj później
later-text = Zegar tego serwera może źle chodzić, więc nie wiadomo, czy link jest teraz ważny. Jeśli to nie minie, powiadom administratora.
network = Nieważny w Twojej sieci
network-text = Ten link działa tylko w określonych sieciach, np. w biurze. Otwórz go tam lub zapytaj administratora.
revoked = Ten link został unieważniony
invalid = Ten link nie jest już ważny
before-ledger-text = Wydano go, zanim ten serwer zaczął liczyć użycia. Poproś administratora o nowy.
not-permitted = Brak uprawnień
not-permitted-text = Ten link prowadzi do profilu bez hasła (automatyczne logowanie), którego ten użytkownik nie może mieć. Zapytaj administratora.
no-profile = Profil niedostępny
no-profile-text = Link jest ważny, ale jego profil jest teraz niedostępny. Zapytaj administratora.
profile-revoked = Profil z tego linku został unieważniony
used-up = Ten link został zużyty
used-up-text = Profil pobrano tyle razy, na ile pozwala link. Poproś administratora o nowy link. Jeśli pobrał go ktoś inny, zgłoś to.
expired-used-text = Profil pobrano, zanim link wygasł. Jeśli pobrał go ktoś inny, zgłoś to administratorowi.
revoked-used-text = Profil pobrano, zanim link został unieważniony. Jeśli pobrał go ktoś inny, zgłoś to administratorowi.
file-still-works = Jeśli masz już pobrany plik, nadal on działa. Link nie jest już potrzebny.
file-import = Jeśli masz już pobrany plik, zaimportuj go w ten sposób.
not-repeatable = Tego pobierania nie można powtórzyć
not-repeatable-text = Linku można użyć ponownie. Przejdź dalej, aby jeszcze raz pobrać profil.
repeat-ended = Możliwość powtórzenia pobierania wygasła.
repeat-revoked = Urządzenie powiązane z tym pobraniem zostało unieważnione.
shortly = Spróbuj za chwilę
shortly-text = Serwer nie może teraz wydawać profili.
unfinished-text = Serwer nie zdążył na czas.

## The sheet.

sheet-title = VPN: { $user }
sheet-install = Zainstaluj <b>OpenVPN Connect</b> na swoim urządzeniu.
sheet-scan = Zeskanuj kod aparatem urządzenia.
sheet-step-password = Połącz się, podając hasło.
sheet-step-none = Połącz się. Hasło nie jest potrzebne, więc chroń urządzenie.
sheet-step-connect = Połącz się.
sheet-step-name = Połącz się, podając nazwę użytkownika i hasło.
valid-for = Ważny na
uses =
    { $count ->
        [one] jeden import lub pobranie
        [few] { $count } importy lub pobrania
        [many] { $count } importów lub pobrań
       *[other] { $count } importu lub pobrania
    }
any-uses = dowolną liczbę importów
sheet-code = Kod QR, który importuje profil użytkownika { $user }
sheet-type = Nie masz aparatu? W ostateczności wpisz to w przeglądarce urządzenia:
sheet-batch = partia { $batch }
