mail-subject = { $name }: Twój profil VPN
mail-title = Twój profil VPN
mail-greeting = Dzień dobry, { $person }!
mail-intro = { $name } udostępnia profil VPN dla konta { $user }.
mail-how = Otwórz link na urządzeniu, które ma korzystać z VPN. Strona pokaże kolejne kroki.
mail-button = Skonfiguruj VPN
mail-address = Jeśli przycisk nie działa, skopiuj ten adres do przeglądarki:
mail-fact = { $label }: { $value }
